// The applications that `npx everview init` writes.

export interface TemplateFile {
  name: string;
  /** The names of other files that have the same job. */
  others?: RegExp;
  /** A text that the project's own file needs, and the advice if it lacks that. */
  needs?: { text: string; advice: string };
}

export interface Template {
  /** Folders of the package. A file, or an entry of `package.json`, comes from the first one that has it. */
  folders: string[];
  files: TemplateFile[];
  hasServer: boolean;
  /** Returns the last line that `init` prints. `run` is the command that runs a script. */
  hint(run: string): string;
}

const SHARED_FILES: TemplateFile[] = [
  { name: "app.test.ts" },
  { name: "tsconfig.json", needs: { text: "allowImportingTsExtensions", advice: "set `allowImportingTsExtensions`" } },
  { name: ".gitignore" },
];

const VITE_CONFIG: TemplateFile = { name: "vite.config.mts", others: /^vite\.config\.[cm]?[jt]s$/ };

const VITE_CONFIG_WITH_NODE: TemplateFile = {
  ...VITE_CONFIG,
  needs: { text: "everview/vite", advice: 'add `everview()` from "everview/vite" to the plugins' },
};

export const PLAIN: Template = {
  folders: ["template"],
  files: [
    { name: "app.ts", needs: { text: "defineApp", advice: "export the result of `defineApp` as its default" } },
    { name: "index.html", needs: { text: 'src/main.ts"', advice: "load a script that opens Everview" } },
    { name: "src/main.ts", needs: { text: "Everview.open", advice: "call `Everview.open` and `follow`" } },
    ...SHARED_FILES,
    VITE_CONFIG_WITH_NODE,
  ],
  hasServer: true,
  hint: () => "For React with a login and a public page, run `npx everview init --react` in a new project.",
};

export const REACT: Template = {
  folders: ["template/react", "template"],
  files: [
    { name: "app.ts", needs: { text: "PostDrafted", advice: "add the views and commands that the pages in src use" } },
    { name: "everview-types.ts" },
    { name: "access.toml" },
    { name: "index.html", needs: { text: 'src/main.tsx"', advice: "load src/main.tsx" } },
    { name: "src/main.tsx", needs: { text: "<Site", advice: "render `<Site />` from src/site.tsx" } },
    { name: "src/site.tsx" },
    { name: "src/error-boundary.tsx" },
    { name: "src/public-posts.tsx" },
    { name: "src/sign-in.tsx" },
    { name: "src/my-posts.tsx" },
    { name: "src/draft-form.tsx" },
    { name: "src/login.ts" },
    { name: "src/client.ts" },
    { name: "src/style.css" },
    ...SHARED_FILES,
    VITE_CONFIG_WITH_NODE,
  ],
  hasServer: true,
  hint: (run) =>
    `For production: \`${run} build\`, then \`${run} start\`. \`npx everview key NAME --role user\` adds a user.`,
};

export const LOCAL: Template = {
  folders: ["template/local", "template"],
  files: [
    { name: "app.ts", needs: { text: "TaskRenamed", advice: "add the views and commands that the page in src uses" } },
    { name: "index.html", needs: { text: 'src/main.tsx"', advice: "load src/main.tsx" } },
    {
      name: "src/main.tsx",
      needs: { text: "<TaskPage", advice: "open Everview with `local`, and render `<TaskPage />`" },
    },
    { name: "src/task-page.tsx" },
    { name: "src/toolbar.tsx" },
    { name: "src/style.css" },
    ...SHARED_FILES,
    VITE_CONFIG,
  ],
  hasServer: false,
  hint: (run) => `\`${run} build\` writes a static site into dist. It needs no server of its own.`,
};
