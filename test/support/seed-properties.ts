// Without a seed, each run of a property would try other cases, and a change could fail for an old fault.

import { configureGlobal } from 'fast-check'
import { firstSeed } from './nightly.ts'

configureGlobal({ seed: firstSeed })
