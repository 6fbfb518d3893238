//! Looks at 16 bytes at once: with `simd128` in WebAssembly, with SSE2 on x86-64, and as one large
//! number elsewhere.

/// The bytes that are looked at together.
pub(crate) type SimdLanes = [u8; LANES];

pub(crate) const LANES: usize = 16;

/// Returns a bit for each of the leading bytes that are equal in both, from the lowest bit on. The bit
/// of the first other byte is 0, and later ones mean nothing.
#[inline]
pub(crate) fn equal(a: &SimdLanes, b: &SimdLanes) -> u32 {
    target::equal(a, b)
}

/// Returns the number of leading bytes that need no escape in a JSON string.
#[inline]
pub(crate) fn plain(bytes: &SimdLanes, only_ascii: bool) -> usize {
    target::plain(bytes, only_ascii) as usize
}

/// Reads hexadecimal digits in lower case, into the lower and the upper halves of 16 bytes.
#[inline]
pub(crate) fn pack_hex(lower: &SimdLanes, upper: &SimdLanes) -> Option<SimdLanes> {
    target::pack_hex(lower, upper)
}

cfg_select! {
    all(target_arch = "wasm32", target_feature = "simd128") => {
        use wasm as target;
    }
    all(target_arch = "x86_64", target_feature = "sse2") => {
        use sse2 as target;
    }
    _ => {
        use portable as target;
    }
}

#[cfg(all(target_arch = "wasm32", target_feature = "simd128"))]
mod wasm {
    use core::arch::wasm32::{
        i8x16_bitmask, i8x16_eq, i8x16_lt, u8x16_add, u8x16_all_true, u8x16_le, u8x16_lt,
        u8x16_min, u8x16_splat, u8x16_sub, u16x8_shl, u64x2, u64x2_extract_lane, v128, v128_and,
        v128_or,
    };

    use super::SimdLanes;

    /// The compiler makes one load of this.
    #[inline]
    fn load(bytes: &SimdLanes) -> v128 {
        let half = |at: usize| u64::from_le_bytes(bytes.as_chunks().0[at]);
        u64x2(half(0), half(1))
    }

    #[inline]
    pub(super) fn equal(a: &SimdLanes, b: &SimdLanes) -> u32 {
        i8x16_bitmask(i8x16_eq(load(a), load(b))).into()
    }

    #[inline]
    pub(super) fn plain(bytes: &SimdLanes, only_ascii: bool) -> u32 {
        let bytes = load(bytes);
        let is = |byte| i8x16_eq(bytes, u8x16_splat(byte));
        // With a sign, bytes above ASCII are less than a space.
        let is_less = if only_ascii { i8x16_lt } else { u8x16_lt };
        let marks = v128_or(is_less(bytes, u8x16_splat(b' ')), v128_or(is(b'"'), is(b'\\')));
        (u32::from(i8x16_bitmask(marks)) | 1 << 16).trailing_zeros()
    }

    #[inline]
    pub(super) fn pack_hex(lower: &SimdLanes, upper: &SimdLanes) -> Option<SimdLanes> {
        let [(lower, is_lower_hex), (upper, is_upper_hex)] =
            [load(lower), load(upper)].map(|bytes| {
                let digit = u8x16_sub(bytes, u8x16_splat(b'0'));
                let letter = u8x16_sub(bytes, u8x16_splat(b'a'));
                let is_hex =
                    v128_or(u8x16_le(digit, u8x16_splat(9)), u8x16_le(letter, u8x16_splat(5)));
                (u8x16_min(digit, u8x16_add(letter, u8x16_splat(10))), is_hex)
            });
        let packed = v128_or(lower, u16x8_shl(upper, 4));
        let bits = u128::from(u64x2_extract_lane::<0>(packed))
            | u128::from(u64x2_extract_lane::<1>(packed)) << 64;
        u8x16_all_true(v128_and(is_lower_hex, is_upper_hex)).then_some(bits.to_le_bytes())
    }
}

#[cfg(all(target_arch = "x86_64", target_feature = "sse2"))]
mod sse2 {
    use safe_arch::{
        add_i8_m128i, cmp_eq_mask_i8_m128i, cmp_lt_mask_i8_m128i, m128i, min_u8_m128i,
        move_mask_i8_m128i, shl_imm_u16_m128i, sub_i8_m128i,
    };

    use super::SimdLanes;

    #[inline]
    pub(super) fn equal(a: &SimdLanes, b: &SimdLanes) -> u32 {
        move_mask_i8_m128i(cmp_eq_mask_i8_m128i((*a).into(), (*b).into())).cast_unsigned()
    }

    #[inline]
    pub(super) fn plain(bytes: &SimdLanes, only_ascii: bool) -> u32 {
        let bytes = (*bytes).into();
        let is = |byte: u8| cmp_eq_mask_i8_m128i(bytes, [byte; 16].into());
        // With a sign, bytes above ASCII are less than a space.
        let marks = cmp_lt_mask_i8_m128i(bytes, [b' '; 16].into()) | is(b'"') | is(b'\\');
        let allowed = if only_ascii { 0 } else { move_mask_i8_m128i(bytes) };
        (move_mask_i8_m128i(marks) & !allowed | 1 << 16).trailing_zeros()
    }

    #[inline]
    pub(super) fn pack_hex(lower: &SimdLanes, upper: &SimdLanes) -> Option<SimdLanes> {
        let splat = |byte: u8| m128i::from([byte; 16]);
        let is_at_most =
            |bytes, most| cmp_eq_mask_i8_m128i(min_u8_m128i(bytes, splat(most)), bytes);
        let read = |bytes: &SimdLanes| {
            let digit = sub_i8_m128i((*bytes).into(), splat(b'0'));
            let letter = sub_i8_m128i((*bytes).into(), splat(b'a'));
            (
                min_u8_m128i(digit, add_i8_m128i(letter, splat(10))),
                is_at_most(digit, 9) | is_at_most(letter, 5),
            )
        };
        let (lower, is_lower_hex) = read(lower);
        let (upper, is_upper_hex) = read(upper);
        (move_mask_i8_m128i(is_lower_hex & is_upper_hex) == 0xffff)
            .then(|| (lower | shl_imm_u16_m128i::<4>(upper)).into())
    }
}

#[allow(dead_code, reason = "it is compiled everywhere, so that it is tested")]
mod portable {
    use super::SimdLanes;

    #[inline]
    pub(super) fn equal(a: &SimdLanes, b: &SimdLanes) -> u32 {
        (1 << ((u128::from_le_bytes(*a) ^ u128::from_le_bytes(*b)).trailing_zeros() / 8)) - 1
    }

    #[inline]
    pub(super) fn plain(bytes: &SimdLanes, only_ascii: bool) -> u32 {
        const ONES: u128 = u128::MAX / 0xff;
        let bytes = u128::from_le_bytes(*bytes);
        // With its second bit flipped, a quote comes right after the control characters. The lowest
        // mark is always right. A higher one may come from a borrow.
        let marks = (bytes ^ (ONES * 2)).wrapping_sub(ONES * 0x21)
            | (bytes ^ (ONES * 0x5c)).wrapping_sub(ONES);
        let marks = if only_ascii { marks | bytes } else { marks & !bytes };
        (marks & (ONES * 0x80)).trailing_zeros() / 8
    }

    pub(super) fn pack_hex(lower: &SimdLanes, upper: &SimdLanes) -> Option<SimdLanes> {
        let digit = |byte: u8| match byte {
            b'0'..=b'9' => Some(byte - b'0'),
            b'a'..=b'f' => Some(byte - b'a' + 10),
            _ => None,
        };
        let mut packed = [0; super::LANES];
        for (at, byte) in packed.iter_mut().enumerate() {
            *byte = digit(lower[at])? | digit(upper[at])? << 4;
        }
        Some(packed)
    }
}

#[cfg(test)]
mod tests {
    use super::{LANES, equal, pack_hex, plain, portable};

    #[test]
    fn every_byte_is_found_in_every_lane() {
        for at in 0..LANES {
            for byte in 0..=u8::MAX {
                let same = [b'a'; LANES];
                let mut bytes = [b'a'; LANES];
                bytes[at] = byte;
                let is_plain = b' ' <= byte && !b"\"\\".contains(&byte);
                let expected = [byte == b'a', is_plain, is_plain && byte.is_ascii()]
                    .map(|goes_on| if goes_on { LANES } else { at });
                let common = equal(&same, &bytes).trailing_ones() as usize;
                let found = [common, plain(&bytes, false), plain(&bytes, true)];
                assert_eq!(found, expected);
                let found = [
                    portable::equal(&same, &bytes).trailing_ones(),
                    portable::plain(&bytes, false),
                    portable::plain(&bytes, true),
                ];
                assert_eq!(found.map(|len| len as usize), expected);
                assert_eq!(pack_hex(&bytes, &same), portable::pack_hex(&bytes, &same));
                assert_eq!(pack_hex(&same, &bytes), portable::pack_hex(&same, &bytes));
            }
        }
    }
}
