/**
 * Ends the reason of `HISTORY_LOST` if the elector's state folder is the only evidence of the loss. No field says that,
 * so released commands match these words. Do not reword them. Electors up to 0.8 do not send them.
 */
export function stateFolderWording(electorId: string): string {
  return `according to the state folder of ${electorId}`;
}
