// Imports take a refusal as an answer, where other requests throw it (`Api.command`).

import type { CommandAnswer, CommandName, CommandOf } from '../../../shared/bus/commands.ts'
import { actingUser } from '../acting-user.ts'
import type { Api } from '../api.ts'

export function sendCommand<K extends CommandName>(
  { host }: Api,
  command: CommandOf<K>,
): Promise<CommandAnswer<K>> {
  return new Promise((resolve) => {
    host.port.command(command, resolve, actingUser())
    host.flushSoon()
  })
}
