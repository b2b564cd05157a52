/** Sends one byte to a port and waits for one, again and again. Prints the median time in microseconds. */

import { connect } from 'node:net'
import { median } from '../runner/statistics.ts'

const [port, seconds] = process.argv.slice(2).map(Number) as [number, number]
const until = performance.now() + seconds * 1000
const times: number[] = []
let sentAt = 0

function send(): void {
  sentAt = performance.now()
  socket.write('.')
}

const socket = connect({ host: '127.0.0.1', port, noDelay: true }, send)
socket.on('data', () => {
  times.push(1000 * (performance.now() - sentAt))
  if (sentAt < until) return send()
  console.log(median(times))
  socket.destroy()
})
