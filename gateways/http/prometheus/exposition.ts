// The text format that Prometheus reads. A node with 10,000 queues has 200,000 lines of it, so they are
// gathered in one buffer, and not in one long string.

/** What Prometheus is told of a metric before its values. */
export interface MetricHead {
  readonly name: string
  readonly type: 'counter' | 'gauge' | 'histogram'
  readonly help: string
}

const firstCapacity = 64 * 1024
/** Lines are put together as text, and go into the buffer so many characters at a time. */
const charactersPerWrite = 16 * 1024

export class Exposition {
  private bytes: Buffer
  private size: number
  /** What was not written into `bytes` yet. Each character is a byte of UTF-8. */
  private text: string
  private name: string

  constructor() {
    this.bytes = Buffer.allocUnsafe(firstCapacity)
    this.size = 0
    this.text = ''
    this.name = ''
  }

  /** Begins a metric. The calls of `sample` that follow give its values. */
  begin({ help, name, type }: MetricHead): void {
    this.text += bytesOf(`# TYPE ${name} ${type}\n# HELP ${name} ${escapeHelp(help)}\n`)
    this.name = name
  }

  // HOT: once per queue and metric
  /** `series` is from `seriesOf`: it says whose value this is. */
  sample(series: string, value: number): void {
    this.text += `${this.name}${series}${textOf(value)}\n`
    if (this.text.length >= charactersPerWrite) this.write()
  }

  finish(): Buffer {
    this.write()
    return this.bytes.subarray(0, this.size)
  }

  private write(): void {
    this.reserve(this.text.length)
    this.size += this.bytes.write(this.text, this.size, 'latin1')
    this.text = ''
  }

  private reserve(size: number): void {
    if (this.size + size <= this.bytes.length) return
    const wider = Buffer.allocUnsafe(Math.max(this.bytes.length * 2, this.size + size))
    this.bytes.copy(wider, 0, 0, this.size)
    this.bytes = wider
  }
}

/**
 * What stands between the name of a metric and a value: the labels, and before them, for the parts of a
 * histogram, the end of the name.
 */
export function seriesOf(labels: Readonly<Record<string, string>>, suffix: string = ''): string {
  const pairs = Object.entries(labels).map(([name, value]) => `${name}="${escapeLabel(value)}"`)
  return bytesOf(pairs.length === 0 ? `${suffix} ` : `${suffix}{${pairs.join()}} `)
}

/** The text with a character for each of its bytes. */
function bytesOf(text: string): string {
  return /^[ -~\n]*$/.test(text) ? text : Buffer.from(text).toString('latin1')
}

function textOf(value: number): string {
  if (value === Number.POSITIVE_INFINITY) return '+Inf'
  return value === Number.NEGATIVE_INFINITY ? '-Inf' : String(value)
}

function escapeLabel(value: string): string {
  // Hardly any name needs it, and there may be many.
  if (!/[\\"\n]/.test(value)) return value
  return escapeHelp(value).replaceAll('"', '\\"')
}

function escapeHelp(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')
}
