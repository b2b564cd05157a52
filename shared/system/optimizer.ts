// Makes V8 compile and optimize sooner than it would by itself.

/**
 * V8 compiles a function with Maglev after 400 calls, and waits 500 more whenever the function meets a new type. Code that
 * runs once for each connection or request would stay slow for thousands of them. Still lower numbers make the first
 * seconds of messages slower, since code is then compiled before it has met its types.
 */
export const optimizerFlags: readonly string[] = [
  '--invocation-count-for-maglev=100',
  '--minimum-invocations-after-ic-update=50',
]

export const compileAheadFlags: readonly string[] = ['--no-lazy']

/** For all threads. To be called after the start, since Node.js cannot use the cached code of its own modules from then on. */
export function optimizeSooner(): void {
  setFlags(optimizerFlags)
}

/**
 * V8 compiles a function at its first call, which for most of a standby's code is when clients wait for the takeover.
 * From now on, all threads compile their code when they load it. The compile cache then has all of it too.
 */
export function compileAhead(): void {
  setFlags(compileAheadFlags)
}

function setFlags(flags: readonly string[]): void {
  const { setFlagsFromString } = process.getBuiltinModule('node:v8')
  for (const flag of flags) setFlagsFromString(flag)
}
