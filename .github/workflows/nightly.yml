name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      seed:
        description: The seed of a run to repeat

permissions:
  contents: read

jobs:
  nightly:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        part:
          [
            suite,
            links,
            clusters,
            faults,
            leaders,
            growth,
            machines,
            follower,
            simulators,
            clients,
            package,
          ]
    env:
      SIM_SEED: ${{ inputs.seed }}
      CLUSTER_LOGS: /tmp/cluster-logs
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm ci

      - if: matrix.part == 'clusters' || matrix.part == 'machines'
        run: sudo apt-get update && sudo apt-get install -y haproxy nftables

      # Ubuntu's own RabbitMQ is older than 4.0. These are the steps of bench/peers/rabbitmq.ts.
      - if: matrix.part == 'links'
        run: |
          sudo apt-get update && sudo apt-get install -y debootstrap debian-archive-keyring
          sudo debootstrap --variant=minbase --include=rabbitmq-server trixie /opt/trixie
          sudo cp /etc/hosts /opt/trixie/etc/hosts
          sudo mount -t proc proc /opt/trixie/proc
          sudo mount --rbind /dev /opt/trixie/dev
          echo WARREN_BENCH_RABBITMQ_ROOT=/opt/trixie >>"$GITHUB_ENV"

      - if: matrix.part == 'clients'
        uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - if: matrix.part == 'clients'
        uses: actions/setup-go@v7
        with:
          go-version: "1.27"
      - if: matrix.part == 'clients'
        uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: 25
      - if: matrix.part == 'clients'
        uses: mamba-org/setup-micromamba@v3
      # The C clients are written in C23, which Ubuntu's default compiler does not know by that name.
      - if: matrix.part == 'clients'
        run: sudo update-alternatives --install /usr/bin/cc cc /usr/bin/gcc-14 100

      # As root, because the parts enter a chroot, mount disks, or install the clients that they lack.
      - run: sudo --preserve-env env "PATH=$PATH" .ci/nightly ${{ matrix.part }}

      - if: failure()
        run: sudo chmod -R a+rX "$CLUSTER_LOGS" || true
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: cluster-logs-${{ matrix.part }}
          path: /tmp/cluster-logs
          if-no-files-found: ignore
