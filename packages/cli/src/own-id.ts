/**
 * The remedy for two members with one id. A certificate with a name fixes the id, and an answer does
 * not show whether the member has one, so the remedy covers both cases.
 */
export const ownIdRemedy =
  'start one of the two with an --id of its own (id in the library), or with other --keys (keys) if its certificate names the id';
