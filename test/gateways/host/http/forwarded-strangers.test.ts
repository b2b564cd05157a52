import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { Socket } from 'node:net'
import { expect, test } from 'vitest'
import {
  addForwardedStranger,
  onRequestAuthenticated,
} from '../../../../gateways/host/http/forwarded-strangers.ts'
import { createLog } from '../../../../shared/log.ts'
import { descriptorBudget } from '../../../../shared/system/descriptor-budget.ts'

const { forwardedStrangersMax } = descriptorBudget(readFileSync)

test('a crowd loses its oldest connection, while users and other addresses keep theirs', async () => {
  const lines: string[] = []
  const log = createLog((_level, text) => lines.push(text))
  const add = (address = '192.0.2.1'): Socket => {
    const socket = Object.defineProperty(new Socket(), 'remoteAddress', { value: address })
    addForwardedStranger(socket, log)
    return socket
  }
  const [user, healthCheck] = [add(), add('192.0.2.2')]
  onRequestAuthenticated(user)
  await once(add('192.0.2.3').destroy(), 'close')
  const sockets = [user, healthCheck, ...Array.from({ length: forwardedStrangersMax }, () => add())]
  expect(sockets.flatMap(({ destroyed }, index) => (destroyed ? index : []))).toEqual([2])
  expect(lines).toEqual(['closing connection'])
  for (const socket of sockets) socket.destroy()
})
