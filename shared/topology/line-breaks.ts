// The registry takes CR and LF out of the names of queues and exchanges, as RabbitMQ does, since shell scripts often
// add them. So a name that has one stands for another name.

export const lineBreak: RegExp = /[\r\n]/

export function stripLineBreaks(name: string): string {
  return lineBreak.test(name) ? name.split(lineBreak).join('') : name
}
