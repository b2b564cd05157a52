// Finds the addresses of login servers. A thousand logins that wait for one of them must not block the others.

import { lookup } from 'node:dns/promises'
import type { LookupFunction } from 'node:net'
import { sharedLookups, socketLookup } from '../../shared/system/name-lookups.ts'

export const serverLookup: LookupFunction = socketLookup(sharedLookups(lookup))
