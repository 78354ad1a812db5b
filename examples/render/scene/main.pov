#version 3.7;
#include "colors.inc"
global_settings { assumed_gamma 1.0 }

camera { location <0, 2, -5> look_at <0, 0.8, 0> right x * image_width / image_height }
light_source { <4, 6, -4> color White }
background { color rgb <0.2, 0.4, 0.8> }

plane { y, 0 pigment { checker color White color Gray30 } }
sphere { <0, 1, 0>, 1 pigment { color Red } finish { specular 0.6 reflection 0.15 } }
