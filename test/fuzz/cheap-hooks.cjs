// Makes the instrumentation of Jazzer.js cheaper. It reports every comparison to libFuzzer by a native
// call, so that magic values are found. The seeds have those already, and most comparisons of a broker
// are not about its input, so only the coverage of edges is kept.

const { coverageTracker, tracer } = globalThis.Fuzzer
const counters = coverageTracker.coverageMap

coverageTracker.incrementCounter = (edge) => {
  counters[edge] = counters[edge] === 255 ? 1 : counters[edge] + 1
}

const withoutTracing = (traced) => (one, other, operator, id) => {
  if (operator === '===') return one === other
  if (operator === '!==') return one !== other
  if (operator === '<') return one < other
  if (operator === '>') return one > other
  if (operator === '<=') return one <= other
  return operator === '>=' ? one >= other : traced(one, other, operator, id)
}

tracer.traceNumberCmp = withoutTracing(tracer.traceNumberCmp)
tracer.traceStrCmp = withoutTracing(tracer.traceStrCmp)
tracer.traceAndReturn = (_current, target) => target
