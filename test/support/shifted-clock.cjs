// Preloaded into all threads of a node. It shifts their wall clock by the milliseconds in a file.

const { readFileSync } = require('node:fs')

const { now } = Date
let [shift, readAt] = [0, 0]
Date.now = () => {
  const time = now()
  if (time - readAt > 100)
    [shift, readAt] = [Number(readFileSync(process.env.CLOCK_SHIFT_FILE)), time]
  return time + shift
}
