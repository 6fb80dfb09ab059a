/**
 * Removes credentials from a text for the log or an operator (K12). It knows only URLs and PEM, so its result is not
 * safe to publish.
 */

/** JSON may escape the slashes. After a user's name they begin a password, as base64 can. */
const afterScheme = /(:\\?\/\\?\/)(?<!:\/\/[\w.%-]*:[\\/]+)/;
/** The forms of a password up to its first `@`. People do not escape their passwords. */
const passwords = [
  // It does not begin like a port, so it may even have spaces.
  /(?!\s|\d+\b(?![-!$%*+=^~&]|\.\w))[^\n@]*/,
  // What follows the number is no path, and no end of a string in JSON.
  /\d+\b(?!\\?\/)[^\s"@]*(?:"[^\s",:}\]@]*)?/,
  // Otherwise the number may be a port, after which an `@` begins a scope or ends a mail address.
  /\d[^\s"?@]*(?:\?[^\s"=@]*|(?<![,:;)\]>'/]) [^\s"@]+)?(?<!\/)/,
].map(({ source }) => source);
/**
 * A password ends at the last `@` before a space or the end of a string in JSON. So an `@` in its URL's query hides the
 * host too.
 */
const furtherAts = /(?:[^\s"]*"[^\s",:}\]]*@)?(?:[^\s"]*@)?/;
const userInfo = new RegExp(
  String.raw`^(?:[^\s/:?#"[]*:(?:${passwords.join('|')})|[^\s/?"@]*|[^\s/="@]*)@${furtherAts.source}`,
);
/** A name counts by its ending, because to hide a `sortkey` costs less than to show a `licensekey`. */
const secretParameter =
  /([?&;#][\w.-]{0,40}(?:pass\w{0,6}|pwd|secret|token|key|sig|signature|credentials?|auth|authorization|jwt|code)=)[^\s&;"]*(?:"[^\s&;",:}\]).>][^\s&;"]*)?/gi;
const privateKey = /(-----BEGIN [A-Z0-9 ]{0,20}PRIVATE KEY-----)[^]*?(?:-----END [^-]*-----|$)/g;

export function withoutCredentials(text: string): string {
  const [start = '', ...urls] = text.replace(privateKey, '$1…').split(afterScheme);
  return start + urls.map(cleanUrl).join('');
}

/**
 * First cuts each secret parameter after its `@`, because that may be taken for the end of a password, and its rest for
 * the host.
 */
function cleanUrl(rest: string): string {
  return rest
    .replace(secretParameter, (parameter) => parameter.replace(/@.*/, '@'))
    .replace(userInfo, '…@')
    .replace(secretParameter, '$1…');
}
