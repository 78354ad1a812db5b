/* Floating point gives the same bits on every node.
 * The argument is the width: see how steps and cost follow it. */
#include <stdio.h>
#include <stdlib.h>

enum { ROUNDS = 200 };

static int rounds_to_escape(double re, double im)
{
    double x = 0, y = 0;
    int n = 0;
    for (; n < ROUNDS && x * x + y * y <= 4; n++) {
        double next = x * x - y * y + re;
        y = 2 * x * y + im;
        x = next;
    }
    return n;
}

int main(int argc, char **argv)
{
    int width = argc > 1 ? (int)strtol(argv[1], NULL, 10) : 56;
    int height = width / 3;

    for (int row = 0; row < height; row++) {
        double im = 2.4 * (row + 0.5) / height - 1.2;
        for (int column = 0; column < width; column++) {
            int n = rounds_to_escape(3.0 * column / width - 2.2, im);
            putchar(n == ROUNDS ? '@' : " .:-=+*#"[n < 16 ? n / 2 : 7]);
        }
        putchar('\n');
    }
    return 0;
}
