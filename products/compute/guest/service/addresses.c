/* addresses.c: the addresses that stand for other hosts within the guest, which has no network.
 *
 * A name gets an address in 198.18.0.0/15, which is reserved for tests of networks.  A host together with a
 * port gets one in 127.128.0.0/15, so the address at which the proxy's port was reached says whom to call.
 * The entry that was unused longest makes room.  Its address stays unknown until all others have been given
 * out, so that a program which has kept it gets an error, and not another host. */
#include "products/compute/guest/service/service.h"

#include <assert.h>
#include <stdlib.h>

#define NAME_ADDRESSES   0xc6120000u
#define TARGET_ADDRESSES 0x7f800000u

enum { ENTRIES_MAX = 8192, NUMBERS = 1 << 17 };

static struct tree_entry {
    struct target target;
    uint32_t number; /* of the address in its range */
    uint64_t used;
} entries[ENTRIES_MAX];
static size_t entry_cnt;
static uint64_t uses;
static uint32_t last_number;

static uint32_t address_of_entry(const struct tree_entry *e)
{
    return htonl((e->target.port ? TARGET_ADDRESSES : NAME_ADDRESSES) | e->number);
}

static struct tree_entry *with_number(uint32_t number)
{
    for (size_t i = 0; i < entry_cnt; i++)
        if (entries[i].number == number) return &entries[i];
    return NULL;
}

/* Some programs take an address that ends in 0 or 255 for that of a network. */
static uint32_t free_number(void)
{
    _Static_assert(ENTRIES_MAX < NUMBERS / 2, "a number is always free");
    do last_number = (last_number + 1) % NUMBERS;
    while (last_number % 256 == 0 || last_number % 256 == 255 || with_number(last_number));
    return last_number;
}

uint32_t address_of(struct target target)
{
    struct tree_entry *oldest = entries;
    assert(strlen(target.host) < HOST_CAP);
    for (struct tree_entry *e = entries; e < entries + entry_cnt; e++) {
        if (e->target.port == target.port && strcmp(e->target.host, target.host) == 0) {
            e->used = ++uses;
            return address_of_entry(e);
        }
        if (e->used < oldest->used) oldest = e;
    }
    const struct tree_entry fresh = {{must(strdup(target.host)), target.port}, free_number(), ++uses};
    struct tree_entry *place = entry_cnt < ENTRIES_MAX ? &entries[entry_cnt++] : oldest;
    free((char *)place->target.host);
    *place = fresh;
    return address_of_entry(place);
}

bool address_is_name(uint32_t address)
{
    return ntohl(address) / NUMBERS == NAME_ADDRESSES / NUMBERS;
}

bool address_is_target(uint32_t address)
{
    return ntohl(address) / NUMBERS == TARGET_ADDRESSES / NUMBERS;
}

struct target address_meaning(uint32_t address)
{
    struct tree_entry *e = with_number(ntohl(address) % NUMBERS);
    if (!e || address_of_entry(e) != address) return (struct target){0};
    e->used = ++uses;
    return e->target;
}
