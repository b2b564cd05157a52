// How the attributes of a certificate's subject are labelled in a user name. RabbitMQ has words for a few of
// them, and writes the object identifier for all others.

/** The keys are the names that Node uses. */
const labels: ReadonlyMap<string, string> = new Map(
  Object.entries({
    emailAddress: 'EMAILADDRESS',
    generationQualifier: 'GENERATIONQUALIFIER',
    GN: 'GIVENNAME',
    initials: 'INITIALS',
    pseudonym: 'PSEUDONYM',
    serialNumber: 'SERIALNUMBER',
    title: 'TITLE',
    street: '2.5.4.9',
    description: '2.5.4.13',
    businessCategory: '2.5.4.15',
    postalAddress: '2.5.4.16',
    postalCode: '2.5.4.17',
    postOfficeBox: '2.5.4.18',
    physicalDeliveryOfficeName: '2.5.4.19',
    telephoneNumber: '2.5.4.20',
    name: '2.5.4.41',
    x500UniqueIdentifier: '2.5.4.45',
    dnQualifier: '2.5.4.46',
    houseIdentifier: '2.5.4.51',
    dmdName: '2.5.4.54',
    role: '2.5.4.72',
    organizationIdentifier: '2.5.4.97',
    unstructuredName: '1.2.840.113549.1.9.2',
    unstructuredAddress: '1.2.840.113549.1.9.8',
    jurisdictionL: '1.3.6.1.4.1.311.60.2.1.1',
    jurisdictionST: '1.3.6.1.4.1.311.60.2.1.2',
    jurisdictionC: '1.3.6.1.4.1.311.60.2.1.3',
  }),
)

/** Node and RabbitMQ agree on C, ST, L, O, OU, CN, SN, DC and UID, and on attributes that Node has no name for. */
export function attributeLabel(type: string): string {
  return labels.get(type) ?? type
}
