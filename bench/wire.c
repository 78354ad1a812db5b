/* bench-wire: a slow and lossy link for kernels without netem.  Packets that are routed to its tun device come back from it later,
 * or are lost.  It prints a line when the device exists.
 *
 * With a rate, packets wait for each other, and are dropped when that would take more than 200 ms.
 *
 * usage: bench-wire DEVICE DELAY_MS LOSS_PERCENT [MBIT] */
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum { PACKETS = 16384, MTU = 1500, BURST = 64, QUEUE_US = 200000 };

static struct packet {
    uint64_t due_us;
    size_t len;
    uint8_t bytes[MTU];
} queue[PACKETS];
static uint64_t head, tail;
static double us_per_byte, last_due_us;

static uint64_t now_us(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

static void take(int fd, uint64_t due_us, double loss)
{
    for (int i = 0; i < BURST && tail - head < PACKETS; i++) {
        struct packet *p = &queue[tail % PACKETS];
        ssize_t len = read(fd, p->bytes, MTU);
        if (len <= 0) return;
        if (last_due_us > (double)(due_us + QUEUE_US)) continue;
        if (last_due_us < (double)due_us) last_due_us = (double)due_us;
        last_due_us += (double)len * us_per_byte;
        p->len = (size_t)len;
        p->due_us = (uint64_t)last_due_us;
        tail += drand48() >= loss;
    }
}

static void deliver(int fd, uint64_t now)
{
    for (; head < tail && queue[head % PACKETS].due_us <= now; head++)
        if (write(fd, queue[head % PACKETS].bytes, queue[head % PACKETS].len) < 0) perror("bench-wire: write");
}

int main(int argc, char **argv)
{
    if ((argc != 4 && argc != 5) || (argc == 5 && strtod(argv[4], NULL) <= 0)) {
        (void)fputs("usage: bench-wire DEVICE DELAY_MS LOSS_PERCENT [MBIT]\n", stderr);
        return 1;
    }
    uint64_t delay_us = 1000 * strtoull(argv[2], NULL, 10);
    double loss = strtod(argv[3], NULL) / 100;
    if (argc == 5) us_per_byte = 8 / strtod(argv[4], NULL);
    struct ifreq device = {.ifr_flags = IFF_TUN | IFF_NO_PI};
    (void)snprintf(device.ifr_name, sizeof device.ifr_name, "%s", argv[1]);
    int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
    if (fd < 0 || ioctl(fd, TUNSETIFF, &device) < 0) {
        perror("bench-wire: cannot create the tun device");
        return 2;
    }
    puts("ready");
    (void)fflush(stdout);
    for (;;) {
        poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, head < tail ? 1 : -1);
        take(fd, now_us() + delay_us, loss);
        deliver(fd, now_us());
    }
}
