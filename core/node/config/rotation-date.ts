// When a log file is due for rotation, in the notation of newsyslog that RabbitMQ takes: `$D0`, `$W5D16`.

/** In local time. A part that is left out matches always. */
export interface RotationDate {
  readonly minute: number
  readonly hour: number | undefined
  /** 0 is Sunday. */
  readonly weekday: number | undefined
  readonly day: number | 'last' | undefined
}

export function parseRotationDate(text: string): RotationDate | undefined {
  const parts = /^\$(?=.)(?:W([0-6])|M(\d\d?|[Ll]))?(?:D(\d\d?))?(?:H(\d\d?))?$/.exec(text)
  if (parts === null) return undefined
  const [weekday, day, hour = text.startsWith('$H') ? undefined : 0, minute = 0] = parts
    .slice(1)
    .map((part) => (part === undefined ? undefined : Number(part)))
  if (minute > 59 || (hour ?? 0) > 23 || day === 0 || (day ?? 0) > 31) return undefined
  return { minute, hour, weekday, day: Number.isNaN(day) ? 'last' : day }
}

/** The first time after `ms` that matches, both in milliseconds since 1970. */
export function nextRotation({ minute, hour, weekday, day }: RotationDate, ms: number): number {
  const from = new Date(ms)
  const [year, month, today] = [from.getFullYear(), from.getMonth(), from.getDate()]
  for (let step = 0; ; step++) {
    const at =
      hour === undefined
        ? new Date(year, month, today, from.getHours() + step, minute)
        : new Date(year, month, today + step, hour, minute)
    const lastDay = new Date(at.getFullYear(), at.getMonth() + 1, 0).getDate()
    const isDay = day === undefined || at.getDate() === (day === 'last' ? lastDay : day)
    if (isDay && (weekday ?? at.getDay()) === at.getDay() && at.getTime() > ms) return at.getTime()
  }
}
