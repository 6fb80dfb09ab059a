const { createElector } = require('herald');
const { createClient } = require('herald/client');
const { lead } = require('./lead.cjs');

lead({ createElector, createClient }).then(console.log);
