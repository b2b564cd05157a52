// A page that an operator looks at is decoded and sent in one piece, during which the shard serves nobody else.

/** A byte of properties or arguments takes far longer than one of a body, since it is decoded. */
export const pagePropertyBytesMax: number = 512 * 1024
const pageBodyBytesMax: number = 4 * 1024 * 1024

/** Ends a page early if its items are large. */
export class PageBudget {
  private propertyBytes = 0
  private bodyBytes = 0

  get isSpent(): boolean {
    return this.propertyBytes >= pagePropertyBytesMax || this.bodyBytes >= pageBodyBytesMax
  }

  charge(propertyBytes: number, bodyBytes: number): void {
    this.propertyBytes += propertyBytes
    this.bodyBytes += bodyBytes
  }
}
