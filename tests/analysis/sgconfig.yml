ruleDirs: [rules]
testConfigs: [{ testDir: planted }]
languageGlobs: { typescript: ["*.js", "*.mjs"] }
