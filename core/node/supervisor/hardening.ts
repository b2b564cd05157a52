// What the process of a node does for its own security.

import { closeSync, writeFileSync } from 'node:fs'
import { isatty } from 'node:tty'
import type { Log } from '../../../shared/log.ts'
import type { LoadedConfig } from '../config/load.ts'
import { checkCertificates, checkPermissions, checkRevocationLists } from '../doctor/files.ts'

const dayMs = 86_400_000

/** Has to be called on the main thread. */
export function hardenProcess(loaded: LoadedConfig, log: Log, reload: () => void): void {
  if (!loaded.config.core_dumps) keepMemoryOutOfCoreDumps(log)
  reloadOnSignals(reload)
  watchFiles(loaded, log)
}

/**
 * Makes Linux leave all memory out of core dumps, also of child processes. Unlike `ulimit -c`, this
 * holds where dumps are piped to a program.
 */
function keepMemoryOutOfCoreDumps(log: Log): void {
  if (process.platform !== 'linux') return
  try {
    writeFileSync('/proc/self/coredump_filter', '0')
  } catch (error) {
    log.warn('core dumps may contain secrets, so turn them off for the broker', {
      reason: String(error),
    })
  }
}

/** Warns of open files and of certificates that expire, now and then once a day, and of revocation lists each hour. */
function watchFiles(loaded: LoadedConfig, log: Log): void {
  const check = (): void => {
    const findings = [...checkPermissions(loaded), ...checkCertificates(loaded.config, Date.now())]
    for (const { text, remedy } of findings) log.warn(`${text} ${remedy}`)
  }
  check()
  setInterval(check, dayMs).unref()
  // A list may be valid for less than a day.
  const checkLists = async (): Promise<void> => {
    for (const { text, remedy } of await checkRevocationLists(loaded.config, Date.now()))
      log.warn(`${text} ${remedy}`)
  }
  void checkLists()
  setInterval(checkLists, dayMs / 24).unref()
}

/** SIGHUP asks for a reload, unless it says that the terminal of the broker was closed. */
function reloadOnSignals(reload: () => void): void {
  const terminals = [0, 1, 2].filter(isatty)
  process.on('SIGHUP', () => {
    if (terminals.every(isatty)) return reload()
    // Node.js aborts at its exit if it cannot reset a terminal that is still open.
    process.once('exit', () => {
      for (const fd of terminals.splice(0)) closeSync(fd)
    })
    process.emit('SIGTERM', 'SIGHUP')
  })
  // Scripts that rotate logs often send this one. Without a listener, Node.js would open its debugger
  // to every user of the machine.
  process.on('SIGUSR1', reload)
}
