// Makes the LDAP library fail on a message whose inner lengths reach beyond its end. Its reader returns
// null there without advancing, and its parsers then loop for ever, which would stop all logins.

import { BerReader } from 'ldapts'

export function makeReaderStrict(): void {
  for (const method of ['readSequence', 'readString'] as const) {
    const read = BerReader.prototype[method]
    function strictly(this: BerReader, ...given: unknown[]): unknown {
      const value: unknown = Reflect.apply(read, this, given)
      // At the very beginning, null only says that more bytes have to come.
      if ((value === null && this.offset > 0) || this.length < 0)
        throw new Error('the answer is malformed')
      return value
    }
    Object.defineProperty(BerReader.prototype, method, { value: strictly })
  }
}
