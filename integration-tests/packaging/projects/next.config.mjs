export default {
  output: 'standalone',
  // Otherwise each build looks for a newer Next.
  experimental: { agentUpgrade: false },
};
