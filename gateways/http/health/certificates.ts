// When the certificates of the node expire.

import { readFile } from 'node:fs/promises'
import { expiriesIn } from '../../../shared/certificates.ts'

const dayMs = 86_400_000

const unitDays: Readonly<Record<string, number>> = {
  days: 1,
  weeks: 7,
  months: 365 / 12,
  years: 365,
}

/** Milliseconds of so many `days`, `weeks`, `months` or `years`; a text says what is wrong. */
export function periodMs(count: string, unit: string): number | string {
  const days = unitDays[unit.toLowerCase()]
  if (!/^[+-]?\d+$/.test(count)) return 'Invalid expiration value.'
  if (days === undefined) {
    return 'Time unit not recognised. Supported units: days, weeks, months, years.'
  }
  return Number(count) * days * dayMs
}

/** Of the certificates in a PEM file, the last moments of those that do not hold until `time`. */
export async function expiriesBefore(file: string, time: number): Promise<string[]> {
  return (await readExpiries(file))
    .filter((expiry) => expiry < time)
    .map((expiry) => new Date(expiry).toISOString().slice(0, 19).replace('T', ' '))
}

/** When the first certificate of a PEM file expires; undefined: there is none. */
export async function firstExpiry(file: string): Promise<number | undefined> {
  const expiries = await readExpiries(file)
  return expiries.length === 0 ? undefined : Math.min(...expiries)
}

async function readExpiries(file: string): Promise<number[]> {
  return file === '' ? [] : expiriesIn(await readFile(file, 'latin1'))
}
