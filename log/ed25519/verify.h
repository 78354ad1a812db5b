/* verify.h: the batch of ed25519.h, in LANES lanes. */

static const uint64_t key_offset[4] = {0x53799c831f80d8ac, 0xdd208235e5106740, 0xfffffffffffffffa,
                                       0x0fffffffffffffff}; /* 2^258 - 1 modulo L */
static const uint64_t base_offset[4] = {0x45af48bd6721e6ec, 0x35e51b3bab5ac67e, 0xffffffffffffffeb,
                                        0x0fffffffffffffff}; /* 2^260 - 1 modulo L */
static const uint64_t wide_offset[4] = {0xd6ec31748d98951c, 0xc6ef5bf4737dcf70, 0xfffffffffffffffe,
                                        0x0fffffffffffffff}; /* 2^256 - 1 modulo L */

INLINE uint64_t *lanes_of(words *w)
{
    return (uint64_t *)(void *)w;
}

/* An entry spans two cache lines. */
INLINE void fetch(const digit *column)
{
    const uint64_t *at = (const uint64_t *)(const void *)column;
    for (int l = 0; l < LANES; l++) {
        __builtin_prefetch((const void *)(uintptr_t)at[l]);
        __builtin_prefetch((const void *)(uintptr_t)(at[l] + 64));
    }
}

/* Adds the entry of one column.  The negative of a point has y - x and y + x in each other's place and -2dxy.
 */
INLINE void add_column(struct point *p, const digit *column, bool want_t)
{
    const uint64_t *at = (const uint64_t *)(const void *)column;
    const void *minus[LANES], *plus[LANES], *product[LANES];
    words w[4];
#pragma GCC unroll 8
    for (int l = 0; l < LANES; l++) {
        uint64_t signed_entry = at[l];
        __asm__("" : "+r"(signed_entry)); /* not in vectors, whose units are busy */
        const uint64_t negative = signed_entry & 1, entry = signed_entry - negative;
        minus[l] = (const void *)(uintptr_t)(entry + 32 * negative);
        plus[l] = (const void *)(uintptr_t)(entry + 32 - 32 * negative);
        product[l] = (const void *)(uintptr_t)(entry + 64);
    }
    load_rows(w, minus);
    struct factor y_minus_x = small(unpack(w));
    load_rows(w, plus);
    struct factor y_plus_x = small(unpack(w));
    load_rows(w, product);
    struct factor twice_dxy = small(unpack(w));
    add_to(p, &y_minus_x, &y_plus_x, &twice_dxy, 0 - (*column & 1), &p->z, want_t);
}

struct plan {
    union {
        struct {
            digit key[KEY_COLUMNS], base[BASE_COLUMNS];
        };
        digit wide[2 * WIDE_COMBS][WIDE_COLUMNS]; /* of the key, then of B */
    };
    words below; /* S < L */
    bool is_wide;
};

/* False: some lane has no wide combs. */
INLINE bool wide_combs(const struct dsdn_ed25519_item *const items[LANES], words *combs)
{
    for (int l = 0; l < LANES; l++) {
        lanes_of(combs)[l] = (uint64_t)(uintptr_t)__atomic_load_n(&items[l]->key->wide, __ATOMIC_ACQUIRE);
        if (!lanes_of(combs)[l]) return false;
    }
    return true;
}

OUTLINE void plan_wide(digit out[WIDE_COMBS][WIDE_COLUMNS], const void *const scalars[LANES], const words *combs)
{
    words w[4];
    load_rows(w, scalars);
    for (size_t i = 0; i < WIDE_COMBS; i++) {
        const words word[4] = {w[i], ALL(0), ALL(0), ALL(0)};
        digits(word, WIDE_TEETH, WIDE_COLUMNS, *combs + ALL(i * WIDE_ENTRIES * sizeof(dsdn_ed25519_entry)), out[i]);
        fetch(&out[i][WIDE_COLUMNS - 1]);
    }
}

/* items: one a lane. */
OUTLINE void plan_group(struct plan *plan, const struct dsdn_ed25519_item *const items[LANES])
{
    const void *rows[4][LANES];
    uint64_t k_bits[LANES][4], s_bits[LANES][4];
    words w[16], hash[8], combs, wide_at;
    plan->is_wide = wide_combs(items, &wide_at);
    for (int l = 0; l < LANES; l++) {
        rows[0][l] = items[l]->signature;
        rows[1][l] = items[l]->key->bytes;
        rows[2][l] = items[l]->message;
        lanes_of(&combs)[l] = (uint64_t)(uintptr_t)items[l]->key->comb;
    }
    for (int i = 0; i < 3; i++) load_rows(w + 4 * i, rows[i]);
    hash_block(w, hash);
    for (int l = 0; l < LANES; l++) {
        uint64_t h[8], k[4], s[4];
        for (int i = 0; i < 8; i++) h[i] = lanes_of(hash)[i * LANES + l];
        if (items[l]->hashed) memcpy(h, items[l]->message, sizeof h);
        reduce(k, h);
        signed_bits(k_bits[l], k, plan->is_wide ? wide_offset : key_offset);
        memcpy(s, items[l]->signature + 32, sizeof s);
        signed_bits(s_bits[l], s, plan->is_wide ? wide_offset : base_offset);
        lanes_of(&plan->below)[l] = 0 - (uint64_t)below_order(s);
        rows[0][l] = k_bits[l];
        rows[1][l] = s_bits[l];
    }
    if (plan->is_wide) {
        const words base = ALL((uintptr_t)&dsdn_ed25519_wide_base);
        plan_wide(plan->wide, rows[0], &wide_at);
        plan_wide(plan->wide + WIDE_COMBS, rows[1], &base);
        return;
    }
    load_rows(w, rows[0]);
    digits(w, KEY_TEETH, KEY_COLUMNS, combs, plan->key);
    /* Tables of many keys come from far away: all of them are asked for while the group before is at work. */
    for (int i = 0; i < KEY_COLUMNS; i++) fetch(&plan->key[i]);
    load_rows(w, rows[1]);
    digits(w, BASE_TEETH, BASE_COLUMNS, ALL((uintptr_t)dsdn_ed25519_base), plan->base);
}

struct result {
    struct factor x, y, z;
    struct factor product; /* of z of all groups so far */
};

/* S B + k (-A). */
OUTLINE void multiply_group(struct result *result, const struct plan *plan)
{
    struct point p = identity();
    for (int i = KEY_COLUMNS - 1; i >= 0; i--) {
        if (i < KEY_COLUMNS - 1) twice(&p, true);
        if (i) fetch(&plan->key[i - 1]);
        add_column(&p, &plan->key[i], i < BASE_COLUMNS);
        if (i >= BASE_COLUMNS) continue;
        if (i) fetch(&plan->base[i - 1]);
        add_column(&p, &plan->base[i], false);
    }
    result->x = carry(p.x);
    result->y = carry(p.y);
    result->z = carry(p.z);
}

OUTLINE void multiply_wide(struct result *result, const struct plan *plan)
{
    struct point p = identity();
    for (int i = WIDE_COLUMNS - 1; i >= 0; i--) {
        if (i < WIDE_COLUMNS - 1) twice(&p, true);
        for (int comb = 0; comb < 2 * WIDE_COMBS; comb++) {
            if (i) fetch(&plan->wide[comb][i - 1]); /* a few at a time: the processor drops a long burst of prefetches */
            add_column(&p, &plan->wide[comb][i], comb < 2 * WIDE_COMBS - 1);
        }
    }
    result->x = carry(p.x);
    result->y = carry(p.y);
    result->z = carry(p.z);
}

/* The items of group number `group`; the last one fills lanes that are left over. */
static void pick(const struct dsdn_ed25519_item *picked[LANES], const struct dsdn_ed25519_item *items,
                 size_t n, size_t group)
{
    for (size_t l = 0; l < LANES; l++) picked[l] = &items[group * LANES + l < n ? group * LANES + l : n - 1];
}

static void verify(const struct dsdn_ed25519_item *items, size_t n, bool *verdicts)
{
    struct plan plans[2];
    struct result results[DSDN_ED25519_BATCH / LANES];
    words below[DSDN_ED25519_BATCH / LANES];
    const struct dsdn_ed25519_item *picked[LANES];
    size_t groups = (n + LANES - 1) / LANES;
    pick(picked, items, n, 0);
    plan_group(&plans[0], picked);
    for (size_t i = 0; i < groups; i++) {
        if (i + 1 < groups) {
            pick(picked, items, n, i + 1);
            plan_group(&plans[(i + 1) % 2], picked);
        }
        below[i] = plans[i % 2].below;
        (plans[i % 2].is_wide ? multiply_wide : multiply_group)(&results[i], &plans[i % 2]);
        results[i].product = i ? times(results[i - 1].product, results[i].z) : results[i].z;
    }
    /* Z is never zero for a point of the curve, and all of these are: one inversion serves all groups. */
    struct factor inverted = inverse(results[groups - 1].product);
    for (size_t i = groups; i-- > 0;) {
        struct factor z = i ? times(inverted, results[i - 1].product) : inverted;
        words x[4], y[4], r[4], identity_point[4] = {ALL(1), ALL(0), ALL(0), ALL(0)};
        const void *rows[LANES];
        inverted = times(inverted, results[i].z);
        pack(x, multiply(results[i].x, z));
        pack(y, multiply(results[i].y, z));
        y[3] |= x[0] << 63;
        pick(picked, items, n, i);
        for (int l = 0; l < LANES; l++) rows[l] = picked[l]->signature;
        load_rows(r, rows);
        /* libsodium refuses an R of small order; of those only the identity can come out here. */
        words good = equal(r, y) & ~equal(r, identity_point) & below[i];
        for (size_t l = 0; l < LANES && i * LANES + l < n; l++)
            verdicts[i * LANES + l] = lanes_of(&good)[l] != 0;
    }
}
