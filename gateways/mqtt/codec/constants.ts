// Numbers of MQTT 3.1, 3.1.1 and 5.

/** Packet types [MQTT 5, 2.1.2]. */
export const PacketType = {
  connect: 1,
  connack: 2,
  publish: 3,
  puback: 4,
  pubrec: 5,
  pubrel: 6,
  pubcomp: 7,
  subscribe: 8,
  suback: 9,
  unsubscribe: 10,
  unsuback: 11,
  pingreq: 12,
  pingresp: 13,
  disconnect: 14,
  auth: 15,
} as const

/** Reason codes of MQTT 5 [2.4]. */
export const Reason = {
  success: 0x00,
  noMatchingSubscribers: 0x10,
  noSubscriptionExisted: 0x11,
  unspecified: 0x80,
  malformedPacket: 0x81,
  protocolError: 0x82,
  implementationSpecific: 0x83,
  unsupportedVersion: 0x84,
  clientIdNotValid: 0x85,
  badUserOrPassword: 0x86,
  notAuthorized: 0x87,
  serverUnavailable: 0x88,
  serverBusy: 0x89,
  banned: 0x8a,
  serverShuttingDown: 0x8b,
  badAuthenticationMethod: 0x8c,
  keepAliveTimeout: 0x8d,
  sessionTakenOver: 0x8e,
  topicFilterInvalid: 0x8f,
  topicNameInvalid: 0x90,
  packetIdInUse: 0x91,
  packetIdNotFound: 0x92,
  receiveMaximumExceeded: 0x93,
  topicAliasInvalid: 0x94,
  packetTooLarge: 0x95,
  messageRateTooHigh: 0x96,
  quotaExceeded: 0x97,
  administrativeAction: 0x98,
  payloadFormatInvalid: 0x99,
  qosNotSupported: 0x9b,
  sharedSubscriptionsNotSupported: 0x9e,
  connectionRateExceeded: 0x9f,
  wildcardSubscriptionsNotSupported: 0xa2,
  maximumConnectTime: 0xa0,
} as const

/** Property identifiers of MQTT 5 [2.2.2.2]. */
export const PropertyId = {
  payloadFormat: 0x01,
  messageExpiry: 0x02,
  contentType: 0x03,
  responseTopic: 0x08,
  correlationData: 0x09,
  subscriptionId: 0x0b,
  reasonString: 0x1f,
  topicAlias: 0x23,
  userProperty: 0x26,
} as const

/** The protocol level in CONNECT. */
export const Version = { mqtt31: 3, mqtt311: 4, mqtt5: 5 } as const
export type Version = (typeof Version)[keyof typeof Version]

/** The largest number of bytes that a remaining length or a property length takes. */
export const varintBytesMax = 4
/** The largest remaining length. */
export const remainingLengthMax = 268_435_455
/** Packet ids are 1 to this. */
export const packetIdMax = 65535
/** A packet has room for millions, and converting those would stall all other clients. */
export const userPropertiesMax = 4096
/** A SUBSCRIBE or UNSUBSCRIBE is parsed in one piece, while all other clients of the thread wait. */
export const filtersMax = 65535
