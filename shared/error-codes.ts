// The codes that errors and alarms have in the log. A code keeps its meaning across versions, whereas the
// text of a line may change. docs/reference/errors.md explains each of them.

export const errorCodes = [
  // Clients
  'channel_error',
  'connection_error',
  'handshake_timeout',
  'heartbeat_timeout',
  'login_backend_failed',
  'login_refused',
  // Resources
  'audit_log_failed',
  'disk_alarm',
  'disk_write_failed',
  'disk_read_failed',
  'log_file_failed',
  'memory_alarm',
  'open_files_limit',
  // Stored data
  'data_damaged',
  'data_missing',
  'unclean_shutdown',
  // Configuration
  'reload_failed',
  'tls_files_invalid',
  // The node
  'gateway_crashed',
  'internal_error',
  'replaced_by_standby',
  'thread_hung',
] as const

export type ErrorCode = (typeof errorCodes)[number]
