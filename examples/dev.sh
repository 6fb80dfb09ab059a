# Points this shell at the newest cluster of `npm start`. In the root of the clone: `. examples/dev.sh`
# Each cluster prints the path of its own script, for when several run side by side.

# The temporary folder is shared, so only a folder of this user counts.
herald_script=$(
  find "${TMPDIR:-/tmp}/" -maxdepth 1 -type d -name 'herald-dev-????????????' -user "$(id -u)" \
    -exec sh -c 'for folder; do set -- "$@" "$folder/env.sh"; shift; done; ls -t "$@"' sh {} + \
    2>/dev/null | head -n 1
)
if [ -z "$herald_script" ]; then
  echo 'No cluster is up. Run "npm start", and wait until it prints "The cluster stays up".' >&2
  return 1
fi
. "$herald_script"
unset herald_script

# Builds the package that a script in the root of the clone gets when it imports `herald`.
node scripts/pack.mjs --folder
