/** The npm packages of Bun, Deno and esbuild, and the versions that are tested. */
const { arch, platform } = process;

// The packages `bun` and `deno` only choose one of these, in an install script.
export const bun = `@oven/bun-${platform}-${arch === 'arm64' ? 'aarch64' : arch}`;
export const deno = `@deno/${platform}-${arch}${platform === 'linux' ? '-glibc' : ''}`;

export const runtimeVersions = [`${bun}@1.5.0`, `${deno}@2.9.11`];

export const esbuildVersion = 'esbuild@0.28.2';
