/** Removes credentials from a text for the log or an operator (K12). It knows only URLs and PEM, so its result is not safe to publish. */

/** A user and a password. A number may be a port, after which an `@` begins a scope or ends a mail address. */
const withPassword =
  /^[^\s/:?#"[]*:(?:(?!\s|\d+\b(?![-!$%*+=^~&(]|\.+\w))[^\n@]*|\d[^\s"?@]*(?:\?[^\s"=@]*|(?<=\w) [^\s"@]+)?(?<!\/))@/;
/** People do not escape their passwords, so one ends only at the last `@` before the query. */
const userInfo = new RegExp(`(?:${withPassword.source}|^[^\\s/?#"@]*@)(?:[^\\s"?]*@)?`);
/** A name counts by its ending, because to hide a `sortkey` costs less than to show a `licensekey`. */
const secretParameter =
  /([?&;#][\w.-]{0,40}(?:pass\w{0,6}|pwd|secret|token|key|sig|signature|credentials?|auth|authorization|jwt|code)=)[^\s&;"]*/gi;
const privateKey = /(-----BEGIN [A-Z0-9 ]{0,20}PRIVATE KEY-----)[^]*?(?:-----END [^-]*-----|$)/g;

export function withoutCredentials(text: string): string {
  // JSON may escape the slashes.
  const [start = '', ...urls] = text.replace(privateKey, '$1…').split(/(:\\?\/\\?\/)/);
  const cleaned = urls.map((rest) => rest.replace(userInfo, '…@').replace(secretParameter, '$1…'));
  return start + cleaned.join('');
}
