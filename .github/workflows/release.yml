# Builds the npm tarballs and the archives of all platforms. For a tag, it drafts a release with them.
# It publishes nothing to a registry.
name: Release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  build:
    strategy:
      fail-fast: false
      matrix:
        include:
          - platform: darwin-arm64
            system: macos-15
          - platform: darwin-x64
            system: macos-15-intel
          # In an old system, since the program needs at least the glibc of its build: 2.35.
          - platform: linux-arm64
            system: ubuntu-24.04-arm
            container: buildpack-deps:22.04
          - platform: linux-x64
            system: ubuntu-24.04
            container: buildpack-deps:22.04
          - platform: win32-x64
            system: windows-2025
    runs-on: ${{ matrix.system }}
    container: ${{ matrix.container }}
    timeout-minutes: 150
    env:
      PLATFORM: ${{ matrix.platform }}
      # The version in Cargo.toml, which CI tests.
      RUSTUP_TOOLCHAIN: "1.100"
    steps:
      - uses: actions/checkout@v7
      - name: Install rustup, which the container lacks
        if: matrix.container
        run: |
          curl --fail --silent --show-error --proto =https https://sh.rustup.rs | sh -s -- -y --default-toolchain none
          echo "$HOME/.cargo/bin" >> "$GITHUB_PATH"
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: rustup toolchain install --profile minimal -t wasm32-unknown-unknown "$RUSTUP_TOOLCHAIN"
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - run: echo "VERSION=$(node -p 'require("./package.json").version')" >> "$GITHUB_ENV"
      - if: github.ref_type == 'tag'
        run: test "$GITHUB_REF_NAME" = "v$VERSION"
      - run: cargo xtask npm --pack --release
      - name: Install the tarballs, and use them
        run: |
          mkdir target/tried && cd target/tried
          npm init --yes
          npm install "../npm/everview-$VERSION.tgz" "../npm/everview-$PLATFORM-$VERSION.tgz"
          npx --no everview init
          npm test
          npx --no everview build app.ts
          npx --no everview serve --app app.js --data data --check
      - name: Collect the tarballs, and make the archive
        run: |
          mkdir target/assets && cd target/npm/platform
          name="everview-$PLATFORM-$VERSION"
          cp "../$name.tgz" ../../assets
          if [ "$PLATFORM" = linux-x64 ]; then cp "../everview-$VERSION.tgz" ../../assets; fi
          if [ "$RUNNER_OS" = Windows ]; then
            7z a "../../assets/$name.zip" everview.exe LICENSE-*
          else
            tar -czf "../../assets/$name.tar.gz" everview LICENSE-*
          fi
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.platform }}
          path: target/assets
          if-no-files-found: error

  draft:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          merge-multiple: true
      - run: sha256sum everview-* > SHA256SUMS
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: .
      - if: github.ref_type == 'tag'
        run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --notes "$NOTES" --generate-notes everview-* SHA256SUMS
        env:
          NOTES: >-
            For a project in JavaScript, download two tarballs, and name both:
            `npm install ./everview-VERSION.tgz ./everview-PLATFORM-VERSION.tgz`. With pnpm, Yarn or Bun, write `add`.
            The second has the program `everview`, which the archives have alone.
          GH_TOKEN: ${{ github.token }}
