// Settings of a standby at another site and of its primary, a part of the table in schema.ts.

/** The rows, with literal types. */
export const standbySettings = {
  'standby.listen': {
    type: 'string',
    default: '',
    doc: 'On a primary: where a standby may connect, as `PORT` or `HOST:PORT`. In a cluster, every node needs it. Empty: nowhere.',
  },
  'standby.primary': {
    type: 'string',
    default: '',
    doc: 'Makes this node a standby, which serves no clients until it is promoted: the `HOST:PORT` of its primary, or of several nodes of a cluster with commas in between.',
  },
  'standby.secret': {
    type: 'string',
    default: '',
    secret: true,
    doc: 'A random text of at least 16 characters, the same on primary and standby. Whoever knows it can copy all data, and stop the primary from taking publishes.',
  },
  'standby.buffer': {
    type: 'bytes',
    default: 67108864,
    min: 4194304,
    max: 4294967296,
    doc: 'On a primary: how much memory holds the latest changes. A standby that has missed more needs a new copy of the files that have changed.',
  },
  'standby.lag_max': {
    type: 'duration',
    default: 60000,
    min: 1000,
    max: 86400000,
    doc: 'A standby that is further behind is a problem on its primary, and fails its own health check.',
  },
} as const

export interface StandbyAddress {
  /** Empty for all interfaces. */
  readonly host: string
  readonly port: number
}

/** Reads `[HOST:]PORT`, of which there may be several. The port of one that has another form is NaN. */
export function standbyAddresses(text: string): StandbyAddress[] {
  return (text.match(/[^\s,]+/g) ?? []).map((each) => {
    const [, bracketed, plain, digits] = /^(?:\[(.+)\]:|([^:]+):)?(\d+)$/.exec(each) ?? []
    const port = Number(digits)
    return { host: bracketed ?? plain ?? '', port: port > 0 && port < 65536 ? port : Number.NaN }
  })
}

type Texts = Readonly<Record<'standby.listen' | 'standby.primary' | 'standby.secret', string>>

export function usesStandby(config: Texts): boolean {
  return config['standby.listen'] !== '' || config['standby.primary'] !== ''
}

export function findStandbyProblems(
  config: Texts,
  complain: (key: keyof Texts, text: string) => void,
): void {
  const listen = standbyAddresses(config['standby.listen'])
  if (listen.length > 1 || listen.some(({ port }) => Number.isNaN(port)))
    complain('standby.listen', 'standby.listen must be one PORT or HOST:PORT')
  if (standbyAddresses(config['standby.primary']).some(({ host, port }) => !host || !port))
    complain('standby.primary', 'standby.primary must be HOST:PORT, or several with commas')
  if (usesStandby(config) && config['standby.secret'].length < 16) {
    complain(
      config['standby.listen'] === '' ? 'standby.primary' : 'standby.listen',
      'a standby and its primary need the same standby.secret, of at least 16 characters',
    )
  }
}
