// Errors of the command line, with a message for the user and an exit code for scripts.

/** RabbitMQ's tools have the same exit codes, which come from sysexits.h. */
export const exitCodes = {
  done: 0,
  /** `warren status` has found an urgent problem, or `apply` leaves a difference. */
  failed: 1,
  usage: 64,
  data: 65,
  noUser: 67,
  unavailable: 69,
  software: 70,
  tryLater: 75,
  refused: 77,
  config: 78,
} as const

export class CliError extends Error {
  readonly exitCode: number

  constructor(message: string, exitCode: number) {
    super(message)
    this.exitCode = exitCode
  }
}

export function usageError(message: string): CliError {
  return new CliError(message, exitCodes.usage)
}
