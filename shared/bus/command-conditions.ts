// What has to hold for a command on something that operators set. The registry checks it in the same step as it
// decides the command, so that no other command can come in between.

export interface CommandConditions {
  /** Whether what the command sets has to be there already, or must not. Undefined: either. */
  readonly expects?: 'present' | 'missing' | undefined
  /** It must leave an administrator who can log in. */
  readonly keepsAdministrator?: AdministratorGuard | undefined
}

export interface AdministratorGuard {
  /** The administrator who gives the command, and so has a way to log in. */
  readonly asker: string
  /** Milliseconds since 1970, by which passwords expire. */
  readonly wall: number
}
