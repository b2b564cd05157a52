// The names under which the broker notes when a message came and went, in milliseconds since 1970.

/** A header of 0-9-1, which is the annotation `receivedTimeAnnotation` in AMQP 1.0. */
export const receivedTimeHeader = 'timestamp_in_ms'
export const receivedTimeAnnotation = 'x-opt-rabbitmq-received-time'

/** The same name serves as a header and as an annotation. */
export const sentTimeName = 'x-opt-rabbitmq-sent-time'
