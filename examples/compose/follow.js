// The former place of the caller, which now serves the cluster of `npm start` too.
import '../follow.js';
