// The process that reads the files of a group for one backup, beside the group's leader. A backup needs a descriptor
// for each file and memory for the metadata, and the node must not run out of either for it. File descriptor 3 leads
// to the backup (see backup-link.ts), and the process ends when that is closed.

import { Socket } from 'node:net'
import { folderSource } from '../../node/backup/source.ts'
import { serveSource } from './backup-link.ts'

// Signals for a reload may go to all processes of the node. On SIGUSR1, Node.js would open its debugger.
for (const signal of ['SIGHUP', 'SIGUSR1']) process.on(signal, () => {})

const [folder, locked] = process.argv.slice(2) as [string, string]
const socket = new Socket({ fd: 3 }).on('error', () => {})
serveSource(socket, () => folderSource(folder, locked)).catch(() => process.exit(0))
