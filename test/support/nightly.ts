// The forms of tests that are too long for CI. `.ci/nightly` sets these variables.

export const isNightly: boolean = process.env['WARREN_TEST_NIGHTLY'] === '1'

/** Whether tests may mount disks and cut networks: they run as root under `unshare --net --mount`. */
export const hasMachines: boolean = process.env['CLUSTER_MACHINES'] === '1'

/** Random tests count their seeds from here. */
export const firstSeed: number = Number(process.env['SIM_SEED'] ?? 1)
