// A promoted standby keeps calling its old primary, also across restarts, until that has stopped taking publishes.

import { existsSync, readFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { unpack } from '../../../../shared/bus/control.ts'
import type { Config } from '../../../../shared/config/schema.ts'
import type { Log } from '../../../../shared/log.ts'
import type { LeftBehind, Replacement } from '../../../../shared/standby.ts'
import { describeLeftBehind } from '../../../../shared/standby.ts'
import { nodeDisk } from '../../../store/files/disk.ts'
import { ask } from './channels.ts'
import { primaryDialer } from './connection.ts'
import { readState, standbyFile, updateState } from './standby-folder.ts'
import type { Opening, Promoted } from './wire.ts'

const retryMs = 1000

export async function stopOldPrimary(config: Config, dataDir: string, log: Log): Promise<void> {
  const file = standbyFile(dataDir, 'copied')
  if (config['standby.primary'] === '' || !existsSync(file)) return
  const dial = primaryDialer(config)
  for (let logged = ''; ; await delay(retryMs)) {
    try {
      const { channels, dataId } = await dial(readState(dataDir)?.primary?.dataId)
      const promoted = unpack<Promoted>(readFileSync(file))
      const opening: Opening = { purpose: 'replace', dataId, promoted }
      const answer = await ask<Replacement>(channels, opening).finally(() => channels.close())
      const left = answer.left as LeftBehind
      updateState(dataDir, { left })
      nodeDisk.remove(file)
      return log.warn(`the old primary takes no more publishes. ${describeLeftBehind(left)}`)
    } catch (error) {
      const reason = (error as Error).message
      if (reason !== logged)
        log.warn('the old primary cannot be told yet to stop taking publishes', { reason })
      logged = reason
    }
  }
}
