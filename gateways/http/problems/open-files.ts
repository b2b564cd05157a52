// The node may soon be unable to open files and to accept connections.

import { budgetFor } from '../../../shared/system/descriptor-budget.ts'
import { nodeName } from '../node-name.ts'
import { readNodeStatus } from '../node-status.ts'
import type { Problem } from './problem.ts'
import type { Watch } from './watch.ts'
import { count, digits } from './words.ts'

const share = 0.9

export async function findOpenFiles({ api, now }: Watch): Promise<Problem[]> {
  const { openFiles, openFilesMax } = await readNodeStatus(api.host)
  if (openFiles === undefined || openFilesMax === undefined) return []
  const { scarceFrom, clientsMax } = budgetFor(openFilesMax)
  if (openFiles < Math.min(scarceFrom, share * openFilesMax)) return []
  return [
    {
      code: 'files_running_out',
      severity: 'warning',
      text: `${count(openFiles, 'file')} and sockets are open of ${digits(openFilesMax)} that the node may have. From ${digits(clientsMax)} on it refuses new clients, since it needs the rest for its files.`,
      object: { type: 'node', name: nodeName },
      since: now,
      remedy: {
        text: 'Raise the limit of open files (ulimit -n), and close connections that nobody uses.',
      },
    },
  ]
}
