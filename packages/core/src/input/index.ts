/**
 * Validation of user input.
 *
 * Rule K2: Flags and library options accept the same forms. An unknown option of a function gets a warning that names
 * the nearest one.
 */
export { takeAddress, takeDestination } from './destinations.ts';
export type { Warn } from './destinations.ts';
export {
  bareHost,
  dialableHost,
  hostKind,
  hostOf,
  hostToListenOn,
  joinAddress,
  ownHost,
  plainPeer,
  splitAddress,
} from './hosts.ts';
export { nearestName } from './nearest-name.ts';
export {
  ifAny,
  ifGiven,
  refuse,
  splitAtCommas,
  takeFunction,
  takeList,
  takeName,
  takeNumber,
  takeObject,
  takeOneOf,
  takeSignal,
  takeText,
  takeTexts,
  takeWholeNumber,
  takeDate,
  takeNonEmptyText,
  takeBoolean,
} from './values.ts';
export type { NumberRange, Take } from './values.ts';
