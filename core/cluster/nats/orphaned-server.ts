// A nats-server outlives a broker that is killed. If the data directory is then emptied or moved, the file with the
// id of that process is gone too, and the server would keep its ports from the next one for ever.

import { readdirSync, readFileSync, readlinkSync, statSync } from 'node:fs'

/** The ids of the processes of this user that were started with `-c configFile`. Only Linux lists any. */
export function serversStartedWith(configFile: string): number[] {
  if (process.platform !== 'linux') return []
  const pids = readdirSync('/proc').map(Number).filter(Number.isInteger)
  return pids.filter((pid) => {
    try {
      return (
        readFileSync(`/proc/${pid}/cmdline`, 'utf8').endsWith(`\0-c\0${configFile}\0`) &&
        statSync(`/proc/${pid}`).uid === process.getuid?.() &&
        // In a container, the same path is that of another node.
        readlinkSync(`/proc/${pid}/ns/mnt`) === readlinkSync('/proc/self/ns/mnt')
      )
    } catch {
      // The process has ended meanwhile.
      return false
    }
  })
}
