name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: .ci/run

  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm ci
      # Development dependencies count too, because the page bundles some of them.
      - run: npm audit --include dev
      - run: npm pack && .packaging/build-deb warren-broker-*.tgz
      - run: sudo test/package/service.sh ./warren_*.deb
      - run: docker build --tag warren --file .packaging/Dockerfile .
      - run: test/package/container.sh warren
