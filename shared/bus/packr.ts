// The instance of msgpackr that encodes control messages and stored rows.

import type * as msgpackr from 'msgpackr'

/**
 * msgpackr reads long texts with a TextDecoder that it makes when it is loaded, and has no option for it. A default
 * one drops U+FEFF from the front, so two names on one thread would be one on another. The entry `index-no-eval`
 * never loads the optional native addon, so texts are read in the same way on every machine.
 */
function loadWithExactTexts(): typeof msgpackr {
  const { createRequire } = process.getBuiltinModule('node:module')
  const Usual = TextDecoder
  globalThis.TextDecoder = class extends Usual {
    constructor() {
      super('utf-8', { ignoreBOM: true })
    }
  }
  try {
    return createRequire(import.meta.url)('msgpackr/index-no-eval')
  } finally {
    globalThis.TextDecoder = Usual
  }
}

const { Packr } = loadWithExactTexts()

// Without `variableMapSize`, an object with more than 65,535 fields would throw and end its thread.
export const packr: msgpackr.Packr = new Packr({
  variableMapSize: true,
  useRecords: false,
  mapsAsObjects: true,
  useToJSON: false,
})
