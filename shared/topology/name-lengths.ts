// AMQP 0-9-1 has room for names and keys of 255 bytes, but clients of the other protocols can make longer ones.

/** This holds for queues, vhosts, users, policies and parameters. */
export const nameBytesMax = 4096
/** An MQTT topic filter can have so many. */
export const bindingKeyBytesMax = 65_535
