create table if not exists customers (
    name text primary key
);

create table if not exists outbox (
    position bigint generated always as identity primary key,
    -- The idempotency key. Unlike the position, it is not given out again after a restore of the database.
    id uuid not null default gen_random_uuid(),
    key text not null,
    value text not null,
    -- A row that the log would refuse must not get in, because it would hold up all later ones.
    check (octet_length(convert_to(key || value, 'UTF8')) <= 1000000)
);
