// Checks of things that can only be wrong by a mistake in our own code. If one fails, the thread
// ends, since it could lose confirmed messages if it went on with broken state. In the session of a
// client, only its connection ends (see gateways/README.md).

/** Thrown when such a check fails; never for the mistake of a client. */
export class AssertionFailure extends Error {
  override readonly name = 'AssertionFailure'
}

/**
 * Throws unless `condition` holds. `what` says what should hold.
 */
export function assert(condition: boolean, what: string): asserts condition {
  if (!condition) throw new AssertionFailure(what)
}

/** For the last branch of a `switch`: the compiler complains if a case is missing. */
export function unreachable(value: never): never {
  throw new AssertionFailure(`unreachable: ${String(value)}`)
}
