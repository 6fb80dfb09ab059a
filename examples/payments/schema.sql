-- The token of the latest leader that has used this database.
CREATE TABLE fence (name text PRIMARY KEY, lineage bigint NOT NULL, epoch bigint NOT NULL);
INSERT INTO fence VALUES ('payments', 0, 0);

CREATE TABLE payment (
  id text PRIMARY KEY,
  cents integer NOT NULL,
  created timestamptz NOT NULL DEFAULT now()
);
CREATE INDEX ON payment (created);

-- Payments that the bank has not confirmed yet.
CREATE TABLE outbox (position bigserial PRIMARY KEY, id text NOT NULL UNIQUE REFERENCES payment);

CREATE TABLE daily_total (due timestamptz PRIMARY KEY, cents bigint NOT NULL);
