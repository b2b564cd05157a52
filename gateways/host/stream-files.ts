// Reads the files of streams, for sessions that send their contents as they are.

import fs, { close, fstatSync, readdirSync, readSync } from 'node:fs'
import type { LogFiles } from '../../shared/stream/log-cursor.ts'
import { openForConsumer } from '../../shared/system/descriptor-budget.ts'

export const logFiles: LogFiles = {
  list: (folder) => readdirSync(folder),
  open: (path) => openForConsumer(fs, path),
  // If the segment was deleted meanwhile, closing it frees its space, which takes 0.4 s for one of the usual size.
  close: (fd) => close(fd, () => {}),
  size: (fd) => fstatSync(fd).size,
  read: (fd, bytes, at, size, position) => {
    let done = 0
    while (done < size) {
      const got = readSync(fd, bytes, at + done, size - done, position + done)
      if (got === 0) break
      done += got
    }
    return done
  },
}
