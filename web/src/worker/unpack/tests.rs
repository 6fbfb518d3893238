use flate2::Compression;
use flate2::write::GzEncoder;

use super::*;

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

/// Unpacks chunks. Returns the bytes and the length of the longest chunk.
fn unpacked(chunks: &[&[u8]]) -> Result<(Vec<u8>, usize), UnpackError> {
    let mut unpacker = Unpacker::default();
    let mut bytes = Vec::new();
    let mut longest = 0;
    let mut drain = |unpacker: &mut Unpacker| {
        while let Some(chunk) = unpacker.chunk()? {
            longest = longest.max(chunk.len());
            bytes.extend(chunk);
        }
        Ok::<(), UnpackError>(())
    };
    for chunk in chunks {
        unpacker.feed(chunk);
        drain(&mut unpacker)?;
    }
    unpacker.end();
    drain(&mut unpacker)?;
    Ok((bytes, longest))
}

#[test]
fn plain_bytes_come_out_as_they_went_in() {
    let long = vec![b'x'; 200_000];
    let (bytes, longest) = unpacked(&[&long[..1], &long[1..]]).unwrap();
    assert_eq!((bytes.len(), longest), (200_000, CHUNK));
    assert_eq!(unpacked(&[b"a"]).unwrap().0, b"a");
    assert_eq!(unpacked(&[]).unwrap().0, b"");
}

#[test]
fn gzip_is_unpacked_however_it_is_cut() {
    let text = "one line\n".repeat(30_000);
    let packed = gzip(text.as_bytes());
    for cut in [1, 2, 3, packed.len() / 2, packed.len() - 1] {
        let (bytes, _) = unpacked(&[&packed[..cut], &packed[cut..]]).unwrap();
        assert!(bytes == text.as_bytes(), "cut at {cut}");
    }
}

#[test]
fn nothing_is_lost_if_the_end_is_known_before_the_last_bytes_are_unpacked() {
    let at_once = |packed: &[u8]| {
        let mut unpacker = Unpacker::default();
        unpacker.feed(packed);
        unpacker.end();
        std::iter::from_fn(|| unpacker.chunk().transpose()).collect::<Result<Vec<_>, _>>()
    };
    for count in [1_u32, 2_048, 2_750, 4_096, 9_000] {
        let digests = (0..count).map(|number| everview_core::Digest::of(&number.to_le_bytes()));
        let noise: Vec<u8> = digests.flat_map(|digest| digest.to_u128().to_le_bytes()).collect();
        let packed = gzip(&noise);

        assert!(at_once(&packed).unwrap().concat() == noise, "{count}");
        assert!(at_once(&packed[..packed.len() - 1]).is_err(), "{count}");
    }
}

#[test]
fn files_that_were_packed_one_after_the_other_are_read_to_the_end() {
    let packed = [gzip(b"one\n"), gzip(b"two\n")].concat();
    assert_eq!(unpacked(&[&packed]).unwrap().0, b"one\ntwo\n");
}

#[test]
fn a_bomb_goes_off_in_small_chunks() {
    let packed = gzip(&vec![0; 50 << 20]);
    assert!(packed.len() < 60_000);
    let (bytes, longest) = unpacked(&[&packed]).unwrap();
    assert_eq!(bytes.len(), 50 << 20);
    assert!(longest <= 1 << 17, "{longest}");
}

#[test]
fn half_a_file_is_said_to_be_damaged() {
    let packed = gzip("one line\n".repeat(100).as_bytes());
    let error = unpacked(&[&packed[..packed.len() / 2]]).unwrap_err();
    assert!(error.to_string().starts_with("it is gzipped and damaged"), "{error}");
}
