// The tags of DER in X.509 certificates. From 0x80 on, their meaning depends on where they stand (RFC 5280).

export const Tag = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  oid: 0x06,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  issuerId: 0x81,
  subjectId: 0x82,
  version: 0xa0,
  extensions: 0xa3,
} as const
