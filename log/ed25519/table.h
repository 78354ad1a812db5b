/* table.h: valid keys and combs, in LANES lanes. */

static struct addend addend(const struct point *p)
{
    return (struct addend){carry(subtract(p->y, p->x)), carry(add(p->y, p->x)),
                           times(carry(p->t), carry(number(twice_d))), carry(p->z)};
}

OUTLINE void add_point(struct point *p, const struct addend *q)
{
    const struct sum z = multiply(carry(p->z), q->z);
    add_to(p, &q->minus, &q->plus, &q->product, ALL(0), &z, true);
}

OUTLINE void twice_often(struct point *p, int n)
{
    while (n--) twice(p, n == 0);
}

/* The point that w encodes (RFC 8032, 5.1.3).  Returns the lanes whose encoding is canonical and of a point
 * of the curve with x other than zero; in others the point is anything. */
static words decode(struct point *p, const words w[4])
{
    const words nothing[4] = {ALL(0), ALL(0), ALL(0), ALL(0)};
    words given[4] = {w[0], w[1], w[2], w[3] & (UINT64_MAX >> 1)}, a[4], b[4];
    struct sum y = unpack(given);
    pack(a, y);
    words good = equal(a, given);
    /* x = u v^3 (u v^7)^((p-5)/8) is a root of u/v or of -u/v, if there is one. */
    struct factor yy = carry(square(carry(y)));
    struct factor u = carry(subtract(multiply(yy, carry(number(one))), number(one)));
    struct factor v = carry(add(multiply(yy, carry(number(curve_d))), number(one)));
    struct factor v3 = times(carry(square(v)), v), uv7 = times(times(carry(square(v3)), v), u), a11;
    struct factor root = times(squares(power_250(uv7, &a11), 2), uv7);
    struct sum x = multiply(times(u, v3), root);
    struct sum vxx = multiply(v, carry(square(carry(x)))), u_again = multiply(u, carry(number(one)));
    pack(a, vxx);
    pack(b, u_again);
    words root_of_u = equal(a, b);
    pack(b, negative(u_again));
    good &= root_of_u | equal(a, b);
    x = choose_sum(root_of_u, x, multiply(carry(x), carry(number(root_of_minus_one))));
    pack(a, x);
    good &= ~equal(a, nothing);
    x = choose_sum(0 - ((a[0] ^ w[3] >> 63) & 1), negative(x), x);
    struct factor reduced = carry(x);
    *p = (struct point){multiply(reduced, carry(number(one))), y, number(one), multiply(reduced, carry(y))};
    return good;
}

/* What makes a comb: the entry of index 0 (the top tooth minus all others) and, for each other tooth, twice
 * its point: bit i of an index adds number i.  Returns the point of the top tooth. */
static struct point comb_start(struct point p, int teeth, int columns, struct point *lowest, struct addend *doubles)
{
    struct point others = identity();
    for (int i = 0; i < teeth - 1; i++) {
        struct addend tooth = addend(&p);
        add_point(&others, &tooth);
        twice_often(&p, 1);
        doubles[i] = addend(&p);
        twice_often(&p, columns - 1);
    }
    others.x = multiply(carry(negative(others.x)), carry(number(one)));
    others.t = multiply(carry(negative(others.t)), carry(number(one)));
    struct addend top = addend(&p);
    add_point(&others, &top);
    *lowest = others;
    return p;
}

/* KEY_ENTRIES entries from the one of index 0 on. */
static void comb_entries(const struct point *lowest, const struct addend *doubles,
                         dsdn_ed25519_entry *const out[LANES])
{
    struct point points[KEY_ENTRIES];
    struct factor products[KEY_ENTRIES]; /* of z up to each */
    for (int i = 0; i < KEY_ENTRIES; i++) {
        points[i] = i ? points[i & (i - 1)] : *lowest;
        if (i) add_point(&points[i], &doubles[__builtin_ctz((unsigned)i)]);
        products[i] = i ? times(products[i - 1], carry(points[i].z)) : carry(points[i].z);
    }
    struct factor inverted = inverse(products[KEY_ENTRIES - 1]);
    for (int i = KEY_ENTRIES - 1; i >= 0; i--) {
        struct factor z = i ? times(inverted, products[i - 1]) : inverted;
        inverted = times(inverted, carry(points[i].z));
        struct sum x = multiply(carry(points[i].x), z), y = multiply(carry(points[i].y), z);
        words w[12];
        pack(w, subtract(y, x));
        pack(w + 4, add(y, x));
        pack(w + 8, multiply(times(carry(x), carry(y)), carry(number(twice_d))));
        for (int l = 0; l < LANES; l++)
            for (int j = 0; j < 12; j++) out[l][i][j] = lanes_of(w)[j * LANES + l];
    }
}

/* The lanes in which L times the table's point is the identity.  A comb multiplies by odd numbers near 2^258
 * and no others, so it is 63 L here: 63 is odd, and the orders that a point may have beside L are 2, 4 and 8.
 */
static words in_subgroup(words combs)
{
    static const uint64_t bits[4] = {0x29bcce418fc06c56, 0x6e90411af28833a0, 0xfffffffffffffffd,
                                     0x07ffffffffffffff}; /* (2^258 - 1 - 63 L) / 2 */
    const words nothing[4] = {ALL(0), ALL(0), ALL(0), ALL(0)};
    const words b[4] = {ALL(bits[0]), ALL(bits[1]), ALL(bits[2]), ALL(bits[3])};
    digit columns[KEY_COLUMNS];
    words x[4], y[4], z[4];
    struct point p = identity();
    digits(b, KEY_TEETH, KEY_COLUMNS, combs, columns);
    for (int i = KEY_COLUMNS - 1; i >= 0; i--) {
        twice_often(&p, 1);
        add_column(&p, &columns[i], false);
    }
    pack(x, p.x);
    pack(y, p.y);
    pack(z, p.z);
    return equal(x, nothing) & equal(y, z);
}

static void make_keys(struct dsdn_ed25519_key *const *keys, size_t n, bool *valid)
{
    for (size_t first = 0; first < n; first += LANES) {
        const void *rows[LANES];
        dsdn_ed25519_entry *out[LANES];
        words w[4], combs;
        struct point p, lowest;
        struct addend doubles[KEY_TEETH - 1];
        for (size_t l = 0; l < LANES; l++) { /* the last key fills lanes that are left over */
            struct dsdn_ed25519_key *key = keys[first + l < n ? first + l : n - 1];
            rows[l] = key->bytes;
            out[l] = key->comb;
            key->wide = NULL;
            lanes_of(&combs)[l] = (uint64_t)(uintptr_t)key->comb;
        }
        load_rows(w, rows);
        w[3] ^= (uint64_t)1 << 63; /* the other sign of x: -A */
        words good = decode(&p, w);
        comb_start(p, KEY_TEETH, KEY_COLUMNS, &lowest, doubles);
        comb_entries(&lowest, doubles, out);
        good &= in_subgroup(combs);
        for (size_t l = 0; l < LANES && first + l < n; l++) valid[first + l] = lanes_of(&good)[l] != 0;
    }
}

static void products(const uint64_t a[5], const uint64_t b[5], uint64_t out[3][4])
{
    struct factor x = small(number(a)), y = small(number(b));
    struct sum xy = multiply(x, y), xx = square(x);
    words w[3][4];
    pack(w[0], xy);
    pack(w[1], xx);
    pack(w[2], multiply(carry(subtract(xy, xx)), carry(subtract(add(xx, xx), xy))));
    for (int i = 0; i < 3; i++)
        for (int j = 0; j < 4; j++) out[i][j] = lanes_of(&w[i][j])[LANES - 1];
}
