/** Says why a filter is not valid. The text is meant for the client's author. */
export class FilterFault extends Error {}
