/**
 * Removes credentials from a text that comes from outside, such as an error of the user's program.
 *
 * Rule K12: Herald logs, stores and serves outside text only after `withoutCredentials`. Clean a text before you shorten
 * it, because a part of a URL is no longer recognised.
 */

/** From `://`, which JSON may escape, to the end of a URL or of a list of them. A quote within a password is no end. */
const afterScheme = /:\\?\/\\?\/[^\s"]*(?:"[^\s",:}\]]*@[^\s"]*)?/g;
/** The start of a URL with a user or a password. After a port or without a colon, `/` begins a path such as `/node_modules/@grpc`. */
const withUser = /^(?:[^/]*@|[^/:@[]*:(?!\d+\\?[/?#]))/;
const secretParameter =
  /([?&;#][\w.-]{0,40}(?:pass\w{0,6}|pwd|secret|token|key|sig|signature|auth|authorization|credentials?|jwt|code)=)[^&;]*?(?=[\\')\]},.:]{0,4}(?:[&;]|$))/gi;
const privateKey = /(-----BEGIN [A-Z0-9 ]{0,20}PRIVATE KEY-----)[^]*?(?:-----END [^-]*-----|$)/g;

/** Hides the user, the password and secret parameters of each URL, and each private key in PEM. */
export function withoutCredentials(text: string): string {
  return text.replace(privateKey, '$1…').replace(afterScheme, (urls) =>
    urls
      .split(/(:\\?\/\\?\/)/)
      .map(cleanUrl)
      .join(''),
  );
}

/** People do not escape their passwords, so one ends only at the last `@`. */
function cleanUrl(rest: string): string {
  const at = withUser.test(rest) ? rest.lastIndexOf('@') : -1;
  return (at === -1 ? rest : `…${rest.slice(at)}`).replace(secretParameter, '$1…');
}
